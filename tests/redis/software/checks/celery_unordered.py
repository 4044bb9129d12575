result_backend_transport_options = {"result_chord_ordered": False}
