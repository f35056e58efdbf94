//! Finds settings that are valid, but have no effect. They are no errors, because the node can run with them.

use super::{Config, value::Draft};
use crate::audit::AuditLevel;

/// Keys without which the other keys of their section have no effect.
const NEEDED: [&str; 4] = ["archive.target", "backup.target", "notify.hosts", "oidc.issuer"];

pub(super) fn find(config: &Config, draft: &Draft) -> Vec<String> {
    let is_set = |key: &str| draft.settings.contains_key(key);
    let retention = &config.retention;
    let mut found = draft.warnings.clone();
    let collector = config.traces.collector.as_ref();
    found.extend(collector.and_then(|collector| Some(format!("traces.endpoint: {}", collector.grpc_warning()?))));
    for needed in NEEDED.into_iter().filter(|needed| !is_set(needed)) {
        let idle = draft.settings.keys().filter(|key| key.split('.').next() == needed.split('.').next());
        found.extend(idle.map(|key| format!("{key} has no effect without {needed}")));
    }
    for (key, needed) in [("http.tls_min", "http.cert"), ("gateway.tls_min", "gateway.cert")] {
        found.extend((is_set(key) && !is_set(needed)).then(|| format!("{key} has no effect without {needed}")));
    }
    if config.audit.file.is_some() && config.audit.level == AuditLevel::Changes {
        found.push("audit.file gets no lines while audit.level is \"changes\"".into());
    }
    if is_set("retention.logs") && retention.logs > retention.hot {
        found.push(
            "retention.logs is above retention.hot, which helps only queues and definitions with a longer retention"
                .into(),
        );
    }
    if is_set("gateway.stop_delay") && config.gateway.stop_delay >= config.node.stop_deadline {
        found.push("gateway.stop_delay is not below node.stop_deadline, so open requests get no time to finish".into());
    }
    found
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn settings_without_effect_are_named_and_defaults_are_not() {
        for (text, expected) in [
            ("[retention]\nhot = '1d'\nlogs = '3d'", "retention.logs is above retention.hot"),
            ("[retention]\nhot = '1d'", ""),
            ("[backup]\nevery = '1h'", "backup.every has no effect without backup.target"),
            ("[backup]\nevery = '1h'\ntarget = '/srv/backups'", ""),
            ("[gateway]\nstop_delay = '30s'", "gateway.stop_delay is not below node.stop_deadline"),
            ("[gateway]\nstop_delay = '15s'", ""),
            ("[http]\ntls_min = 1.3", "http.tls_min has no effect without http.cert"),
            ("[audit]\nfile = '/var/log/a'", "audit.file gets no lines"),
            ("[notify]\nsecret = 'signing'", "notify.secret has no effect"),
            ("[oidc]\nadmins = ['ops']", "oidc.admins has no effect without oidc.issuer"),
        ] {
            let said = Config::parse(text, Path::new("test")).unwrap().warnings.join("\n");
            assert!(said.starts_with(expected) && said.is_empty() == expected.is_empty(), "{text}: {said}");
        }
    }
}
