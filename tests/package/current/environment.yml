# The newest releases of the compiler and of the program's dependencies; tests/package/current/run
# builds with them. hnswlib is absent because conda-forge's package contains no headers.
channels:
  - conda-forge
dependencies:
  - gxx >=14
  - cmake >=4
  - binutils
  - ninja
  - pkg-config
  - pip # fetches hnswlib's source release
  - capnproto
  - cli11
  - cppzmq
  - libboost-devel
  - libcurl
  - librdkafka
  - libsodium
  - libsqlite
  - libutf8proc
  - lua =5.1 # the version that Redis scripts are written for
  - ncurses
  - nlohmann_json
  - openssl
  - prometheus-cpp
  - spdlog
  - tomlplusplus
  - xxhash
  - zeromq
  - zlib
  - zstd
