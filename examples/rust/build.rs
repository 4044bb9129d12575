// Asks pkg-config where the library is.
use std::process::Command;

fn main() {
    let found = Command::new("pkg-config")
        .args(["--variable=libdir", "rejoin-c"])
        .output()
        .expect("cannot run pkg-config");
    assert!(found.status.success(), "pkg-config cannot find rejoin-c");
    let directory = String::from_utf8_lossy(&found.stdout);
    println!("cargo:rustc-link-search=native={}", directory.trim());
    println!("cargo:rerun-if-env-changed=PKG_CONFIG_PATH");
}
