//! JSON Pointers (RFC 6901) that say where an error is.

/// A pointer repeats field names that the caller chose. This limit keeps a response from growing
/// larger than its request: a longer pointer is cut off and names an ancestor.
const MAX_LENGTH_BYTES: usize = 256;

/// One step from a JSON value to a value inside it.
#[derive(Debug)]
pub(super) enum PathSegment {
    Field(String),
    Element(usize),
}

pub(crate) fn to_field(name: &str) -> String {
    from_path(&[PathSegment::Field(name.to_owned())])
}

pub(super) fn from_path(path: &[PathSegment]) -> String {
    let mut pointer = String::new();
    for step in path {
        let token = match step {
            PathSegment::Field(name) => name.replace('~', "~0").replace('/', "~1"),
            PathSegment::Element(index) => index.to_string(),
        };
        if pointer.len() + 1 + token.len() > MAX_LENGTH_BYTES {
            break;
        }
        pointer.push('/');
        pointer.push_str(&token);
    }
    pointer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_escaped_and_long_pointers_end_at_an_ancestor() {
        assert_eq!(to_field("a/b~c"), "/a~1b~0c");
        assert_eq!(to_field(""), "/");
        assert_eq!(to_field(&"x".repeat(256)), "");
        let path = [
            PathSegment::Field("a".to_owned()),
            PathSegment::Element(3),
            PathSegment::Field("x".repeat(300)),
            PathSegment::Element(0),
        ];
        assert_eq!(from_path(&path), "/a/3");
    }
}
