//! JSON Pointers (RFC 6901) that say where an error is.

/// A pointer repeats member names that the caller chose. This limit keeps a response from growing
/// larger than its request: a longer pointer is cut off and names an ancestor.
const MAX_LENGTH_BYTES: usize = 256;

/// One step from a JSON value to a value inside it.
#[derive(Debug)]
pub(super) enum Step {
    Member(String),
    Element(usize),
}

pub(crate) fn to_member(name: &str) -> String {
    along(&[Step::Member(name.to_owned())])
}

pub(super) fn along(path: &[Step]) -> String {
    let mut pointer = String::new();
    for step in path {
        let token = match step {
            Step::Member(name) => name.replace('~', "~0").replace('/', "~1"),
            Step::Element(index) => index.to_string(),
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
        assert_eq!(to_member("a/b~c"), "/a~1b~0c");
        assert_eq!(to_member(""), "/");
        assert_eq!(to_member(&"x".repeat(256)), "");
        let path = [
            Step::Member("a".to_owned()),
            Step::Element(3),
            Step::Member("x".repeat(300)),
            Step::Element(0),
        ];
        assert_eq!(along(&path), "/a/3");
    }
}
