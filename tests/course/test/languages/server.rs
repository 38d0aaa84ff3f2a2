use std::io::{copy, sink, Result, Write};
use std::net::{Shutdown, TcpListener, TcpStream};

fn greet(mut client: TcpStream) -> Result<u64> {
    client.write_all(b"HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello")?;
    client.shutdown(Shutdown::Write)?;
    copy(&mut client, &mut sink())
}

fn main() -> Result<()> {
    for client in TcpListener::bind(format!("127.0.0.1:{}", std::env::args().nth(1).unwrap()))?.incoming() {
        let _ = client.and_then(greet);
    }
    Ok(())
}
