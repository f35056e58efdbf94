//! Checks whether this machine meets the needs of a node.

use std::path::Path;

use quorla_commands::doctor::Finding;

/// Socket buffer size that a node requests, for each direction.
const SOCKET_BUFFER_BYTES: u64 = 4 << 20;
/// Enough for the files of the databases, connections and the output of jobs.
const OPEN_FILES_MIN: u64 = 8_192;
/// From this version on, the warden can start attempts without copying its memory, which is cheaper.
const KERNEL_WANTED: (u64, u64) = (5, 16);

pub(super) fn findings() -> Vec<Finding> {
    let mut found: Vec<Finding> = ["rmem_max", "wmem_max"].into_iter().filter_map(socket_buffer).collect();
    let release = rustix::system::uname().release().to_string_lossy().into_owned();
    found.push(kernel(&release));
    found
}

fn socket_buffer(name: &str) -> Option<Finding> {
    let path = Path::new("/proc/sys/net/core").join(name);
    // Containers do not show this value. The node checks the actual size itself, and warns in its log.
    let bytes = std::fs::read_to_string(path).ok()?.trim().parse().ok()?;
    Some(buffer(name, bytes))
}

fn buffer(name: &str, bytes: u64) -> Finding {
    let found = format!("net.core.{name} is {} KiB", bytes >> 10);
    if bytes >= SOCKET_BUFFER_BYTES {
        return Finding::ok("socket buffers", found);
    }
    let remedy = format!(
        "put net.core.{name}={SOCKET_BUFFER_BYTES} into a file in /etc/sysctl.d, and run sysctl --system; otherwise \
         datagrams are lost under load"
    );
    Finding::warning("socket buffers", found, remedy)
}

pub(super) fn open_files(limit: Option<u64>) -> Finding {
    let Some(limit) = limit else { return Finding::ok("open files", "not limited") };
    let found = limit.to_string();
    if limit >= OPEN_FILES_MIN {
        return Finding::ok("open files", found);
    }
    let remedy =
        format!("raise it to {OPEN_FILES_MIN} or more where the node is started: LimitNOFILE= in a unit, or ulimit -n");
    Finding::warning("open files", found, remedy)
}

fn kernel(release: &str) -> Finding {
    let mut numbers = release.split(['.', '-']).map_while(|part| part.parse::<u64>().ok());
    let version = (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0));
    if version >= KERNEL_WANTED {
        return Finding::ok("kernel", release);
    }
    let (major, minor) = KERNEL_WANTED;
    Finding::warning("kernel", release, format!("Linux {major}.{minor} or later starts short jobs faster"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorla_commands::doctor::State;

    #[test]
    fn each_bound_is_told_from_both_sides() {
        for (finding, state) in [
            (buffer("rmem_max", SOCKET_BUFFER_BYTES), State::Ok),
            (buffer("rmem_max", SOCKET_BUFFER_BYTES - 1), State::Warning),
            (open_files(Some(OPEN_FILES_MIN)), State::Ok),
            (open_files(Some(1_024)), State::Warning),
            (open_files(None), State::Ok),
            (kernel("6.1.0-18-amd64"), State::Ok),
            (kernel("5.16.0"), State::Ok),
            (kernel("5.10.0-8"), State::Warning),
            (kernel("odd"), State::Warning),
        ] {
            assert_eq!(finding.state, state, "{finding:?}");
            assert_eq!(finding.remedy.is_some(), state != State::Ok, "{finding:?}");
        }
    }
}
