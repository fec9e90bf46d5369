//! HTTP/1.1 as far as a benchmark needs it.

/// Length of the HTTP message at the start of the buffer, once all of it has arrived.
pub fn message_length(buffer: &[u8]) -> Option<usize> {
    let head = buffer.windows(4).position(|w| w == b"\r\n\r\n")? + 4;
    let body = header(&buffer[..head], "content-length")
        .map_or(Some(0), |v| std::str::from_utf8(v).ok()?.parse().ok())?;
    (buffer.len() >= head + body).then_some(head + body)
}

/// Value of a header.
pub fn header<'a>(message: &'a [u8], name: &str) -> Option<&'a [u8]> {
    for line in message.split(|byte| *byte == b'\n').skip(1) {
        match line.split_at_checked(name.len()) {
            Some((found, [b':', value @ ..])) if found.eq_ignore_ascii_case(name.as_bytes()) => {
                return Some(value.trim_ascii());
            }
            _ if line == b"\r" => return None,
            _ => {}
        }
    }
    None
}
