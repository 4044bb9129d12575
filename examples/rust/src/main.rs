//! Embeds a node through the C API: a write, and the change that a watch reports.
mod rejoin;

use std::time::Duration;

const CONFIG: &str = r#"
name = "rust"
[[spaces]]
name = "chat"
durable = false
"#;

fn main() -> rejoin::Result<()> {
    let node = rejoin::Node::open(CONFIG)?;
    let mut watch = node.watch(r#"{"command": "watch", "space": "chat", "path": "/calls"}"#)?;
    node.command(
        r#"{"command": "apply", "space": "chat", "ops": [{"op": "add", "path": "/calls"}]}"#,
    )?;
    println!("{}", watch.next_change(Duration::from_secs(30))?);
    Ok(())
}
