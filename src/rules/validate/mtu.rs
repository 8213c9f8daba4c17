//! Checks the range of each MTU that a request sets or changes. A stored value is not checked
//! again, so that the other fields of its object can still change.

use serde_json::Value;

use super::{
    subject::{ResourceKind, ValidationSubject},
    validation::Validation,
};
use crate::{base::field_error::FieldError, rules::node::config_daemon::limits::MAX_MTU};

/// `ETH_MIN_MTU` of Linux.
const MIN_MTU: i64 = 68;

pub(super) fn check(subject: &ValidationSubject<'_>, validation: &mut Validation) {
    let paths: &[&[&str]] = match subject.kind {
        ResourceKind::NodePolicy => &[
            &["mtu"],
            &["bridge", "ovs", "uplink", "interface", "mtuRequest"],
        ],
        ResourceKind::OvsNetwork => &[&["mtu"]],
        _ => &[],
    };
    for path in paths {
        let read = |spec: &Value| path.iter().fold(spec, |value, key| &value[key]).as_i64();
        let field = || format!("spec.{}", path.join("."));
        match read(subject.spec).filter(|mtu| subject.old_spec.and_then(read) != Some(*mtu)) {
            Some(mtu) if mtu > MAX_MTU => {
                let detail = format!("must be at most {MAX_MTU}, because no NIC accepts more");
                validation.add_error(FieldError::invalid(field(), mtu, detail));
            }
            Some(mtu @ 1..MIN_MTU) => validation.add_warning(format!(
                "{}: {mtu} is too small for most drivers, which need at least {MIN_MTU}",
                field()
            )),
            _ => {}
        }
    }
}
