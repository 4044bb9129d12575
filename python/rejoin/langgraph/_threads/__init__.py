"""How threads are kept in a space. Begin with `layout`."""
