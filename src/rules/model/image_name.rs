//! The parts of the name of a container image.

/// An image, such as `example.com:5000/team/plugin:v1.2.0@sha256:12`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ImageName<'a> {
    pub(crate) repository: &'a str,
    pub(crate) tag: Option<&'a str>,
    pub(crate) digest: Option<&'a str>,
}

impl<'a> ImageName<'a> {
    pub(crate) fn parse(image: &'a str) -> Self {
        let (tagged, digest) = match image.split_once('@') {
            Some((tagged, digest)) => (tagged, Some(digest)),
            None => (image, None),
        };
        // A colon before the last slash belongs to the port of the registry.
        let (repository, tag) = match tagged.rsplit_once(':') {
            Some((repository, tag)) if !tag.contains('/') => (repository, Some(tag)),
            _ => (tagged, None),
        };
        Self {
            repository,
            tag,
            digest,
        }
    }

    /// Returns the last part of the repository, which a mirror keeps.
    pub(crate) fn program(self) -> &'a str {
        self.repository.rsplit('/').next().unwrap_or_default()
    }

    /// Returns the numbers of a tag such as `v1.2.0`.
    pub(crate) fn version(self) -> Option<Vec<u32>> {
        let numbers = self.tag?.trim_start_matches('v').split('.');
        numbers.map(|number| number.parse().ok()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_a_port_nor_a_digest_is_a_tag() {
        for (image, version) in [
            (
                "mirror:5000/team/plugin:v1.10.0@sha256:12",
                Some(vec![1, 10, 0]),
            ),
            ("mirror:5000/plugin@sha256:12", None),
            ("plugin:latest", None),
        ] {
            let name = ImageName::parse(image);
            assert_eq!((name.program(), name.version()), ("plugin", version));
        }
    }
}
