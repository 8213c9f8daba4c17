//! Finds out which devices CEL selectors choose. The operator does not evaluate CEL, and recognizes
//! only comparisons that `&&` joins.

use serde::Deserialize;

/// The name of the driver, and of the `DeviceClass` of its chart.
pub(crate) const DRIVER: &str = "sriovnetwork.k8snetworkplumbingwg.io";

/// The attribute by which Multus finds the device of a network.
pub(super) const RESOURCE_ATTRIBUTE: &str = "k8s.cni.cncf.io/resourceName";
/// Its spellings in CEL.
const RESOURCE_ATTRIBUTES: [&str; 2] = [
    r#"device.attributes["k8s.cni.cncf.io"].resourceName"#,
    r#"device.attributes["k8s.cni.cncf.io"]["resourceName"]"#,
];
/// The most levels of parentheses that are searched.
const MAX_DEPTH: u8 = 4;

/// A selector of a request or a class.
#[derive(Deserialize)]
pub(super) struct DeviceSelector {
    cel: Option<CelSelector>,
}

#[derive(Deserialize)]
struct CelSelector {
    expression: String,
}

/// The facts that hold for each device that some selectors choose.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct SelectedDevices {
    pub(super) is_of_driver: bool,
    /// The resource for which Multus uses the device.
    pub(super) resource: Option<String>,
    /// True if a selector names the attribute of the resource, in any way.
    pub(super) names_attribute: bool,
}

impl SelectedDevices {
    /// A device must match all `selectors`.
    pub(super) fn new(selectors: &[DeviceSelector]) -> Self {
        let mut selected = Self::default();
        for cel in selectors.iter().filter_map(|it| it.cel.as_ref()) {
            let compact: String = cel.expression.split_whitespace().collect();
            selected.names_attribute |= compact.contains("resourceName");
            selected.add(&compact.replace('\'', "\""), MAX_DEPTH);
        }
        selected
    }

    fn add(&mut self, expression: &str, depth: u8) {
        for term in required_terms(expression).unwrap_or_default() {
            if let Some(inner) = term.strip_prefix('(').and_then(|it| it.strip_suffix(')')) {
                if depth > 0 {
                    self.add(inner, depth - 1);
                }
                continue;
            }
            match comparison(term) {
                Some(("device.driver", name)) => self.is_of_driver |= name == DRIVER,
                Some((field, name)) if RESOURCE_ATTRIBUTES.contains(&field) => {
                    self.resource.get_or_insert_with(|| name.to_owned());
                }
                _ => {}
            }
        }
    }
}

/// Returns the terms that `&&` joins, or `None` if the expression can be true without one of them.
fn required_terms(expression: &str) -> Option<Vec<&str>> {
    let mut terms = Vec::new();
    let mut start = 0;
    let mut depth = 0_u32;
    let mut is_quoted = false;
    for (at, byte) in expression.bytes().enumerate() {
        match byte {
            b'"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => depth = depth.checked_sub(1)?,
            b'|' | b'?' if depth == 0 => return None,
            b'&' if depth == 0 => {
                terms.push(&expression[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    terms.push(&expression[start..]);
    Some(terms)
}

/// Returns the field and the text of `field=="text"` or `"text"==field`.
fn comparison(term: &str) -> Option<(&str, &str)> {
    let (left, right) = term.split_once("==")?;
    [(left, right), (right, left)]
        .into_iter()
        .find_map(|(field, literal)| {
            let text = literal.strip_prefix('"')?.strip_suffix('"')?;
            (!text.contains('"')).then_some((field, text))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_comparison_that_each_device_must_pass_counts() {
        for (expression, is_of_driver, resource) in [
            ("device.driver == 'DRIVER'", true, None),
            ("device.driver == 'gpu.example.com'", false, None),
            ("device.driver != 'DRIVER'", false, None),
            (r#"NAME == "a.io/x""#, false, Some("a.io/x")),
            ("'x' == NAME &&\n device.driver=='DRIVER'", true, Some("x")),
            ("((NAME == 'x') && (a || b))", false, Some("x")),
            ("NAME == 'x' && a == 'é|?'", false, Some("x")),
            (
                "device.attributes['k8s.cni.cncf.io']['resourceName'] == 'x'",
                false,
                Some("x"),
            ),
            ("NAME == 'x' || NAME == 'y'", false, None),
            ("NAME == 'x' && a || b", false, None),
            ("(NAME == 'x' && a) == (b)", false, None),
            ("NAME == 'x' && a ? b : c", false, None),
            ("!(a && NAME == 'x' && b)", false, None),
            ("NAME == 'x' + 'y'", false, None),
            (")(", false, None),
        ] {
            let cel = Some(CelSelector {
                expression: expression
                    .replace("DRIVER", DRIVER)
                    .replace("NAME", RESOURCE_ATTRIBUTES[0]),
            });
            let expected = SelectedDevices {
                is_of_driver,
                resource: resource.map(str::to_owned),
                names_attribute: expression.contains("NAME") || expression.contains("resourceName"),
            };
            let selected = SelectedDevices::new(&[DeviceSelector { cel }]);
            assert_eq!(selected, expected, "{expression}");
        }
    }
}
