//! The GPUs that jobs can take: those that `CUDA_VISIBLE_DEVICES` gives the node, or else all that have a device file.

use std::{collections::BTreeMap, io, path::Path, process::Stdio, time::Duration};

use quorla_actors::kind::process::Gpus;
use quorla_api::{
    CountedResources, GPU,
    limits::{COUNTED_RESOURCE_MAX, COUNTED_RESOURCES_MAX},
};

/// The first of these that is set counts. AMD's runtime also obeys the first, so jobs need no other.
const LISTS: [&str; 3] = [Gpus::VISIBLE, "HIP_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES"];

/// NVIDIA's commands that load its driver and make its device files: those of the GPUs, and `nvidia-uvm`, which CUDA needs.
const MAKE_DEVICES: [(&str, &[&str]); 2] = [("nvidia-smi", &["-L"]), ("nvidia-modprobe", &["-u", "-c", "0"])];
/// How long each may take. The driver needs seconds for each GPU.
const MAKE_DEVICES_MAX: Duration = Duration::from_secs(25);

/// Has NVIDIA's driver make its device files, unless it has. After a boot they are missing until a program with root's rights uses a
/// GPU, and a job never gains these rights. Call it before the node looks whether it is alone in its cgroup.
pub(crate) async fn make_device_files(configured: &BTreeMap<String, u32>) {
    if configured.get(GPU) == Some(&0) || gpus().count() == Some(0) || has_device_files(Path::new("/")) {
        return;
    }
    for (program, arguments) in MAKE_DEVICES {
        let mut command = tokio::process::Command::new(program);
        command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
        let why = match tokio::time::timeout(MAKE_DEVICES_MAX, command.output()).await {
            Ok(Ok(output)) if output.status.success() => continue,
            Ok(Err(error)) if error.kind() == io::ErrorKind::NotFound => continue,
            Ok(Ok(output)) => {
                let printed = [output.stdout, output.stderr].concat();
                format!("{}: {}", output.status, String::from_utf8_lossy(&printed).trim())
            }
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("it has not ended within {MAKE_DEVICES_MAX:?}"),
        };
        tracing::warn!(program, why, "the device files of NVIDIA's GPUs may be missing");
    }
}

/// The driver lists its GPUs in `/proc` as soon as it is loaded. They are not counted there, because a container sees them all.
fn has_device_files(root: &Path) -> bool {
    let listed = std::fs::read_dir(root.join("proc/driver/nvidia/gpus")).map_or(0, Iterator::count);
    let has = |name: &&str| root.join("dev").join(name).try_exists().unwrap_or(false);
    ["nvidiactl", "nvidia-uvm"].iter().all(has) && u32::try_from(listed).is_ok_and(|all| nvidia_devices(root) >= all)
}

/// The GPUs that the environment of this process names.
pub(crate) fn gpus() -> Gpus {
    let variable = |name: &str| Some(std::env::var_os(name)?.to_string_lossy().into_owned());
    Gpus::new(LISTS.into_iter().find_map(variable).as_deref(), variable(Gpus::ORDER))
}

/// The same, with the knowledge of whether there are any to hide from jobs.
pub(crate) fn gpus_for_jobs(configured: &BTreeMap<String, u32>) -> Gpus {
    let gpus = gpus();
    let has_any = counted_resources(configured, &gpus).of(GPU) > 0 || nvidia_devices(Path::new("/")) > 0;
    gpus.hidden_by_default(has_any)
}

/// The counted resources of a node: as configured, and its GPUs.
pub(crate) fn counted_resources(configured: &BTreeMap<String, u32>, gpus: &Gpus) -> CountedResources {
    counted_below(Path::new("/"), configured, gpus)
}

fn counted_below(root: &Path, configured: &BTreeMap<String, u32>, gpus: &Gpus) -> CountedResources {
    let mut all = configured.clone();
    let count = match (configured.get(GPU).copied(), gpus.count()) {
        (Some(configured), Some(visible)) => configured.min(visible),
        (Some(count), None) | (None, Some(count)) => count,
        (None, None) => nvidia_devices(root),
    };
    if all.contains_key(GPU) || all.len() < COUNTED_RESOURCES_MAX {
        all.insert(GPU.to_owned(), count.min(COUNTED_RESOURCE_MAX));
    }
    all.into()
}

/// Warns if the configuration has more GPUs than the node may use.
pub(crate) fn warn_of_hidden(configured: &BTreeMap<String, u32>, gpus: &Gpus) {
    if let Some((configured, visible)) = configured.get(GPU).copied().zip(gpus.count())
        && configured > visible
    {
        tracing::warn!(
            configured,
            visible,
            "resources.gpu is too high: jobs get only the GPUs that a *_VISIBLE_DEVICES variable gives the node"
        );
    }
}

/// Counts `/dev/nvidia0` and so on; other names belong to the driver.
fn nvidia_devices(root: &Path) -> u32 {
    let Ok(files) = std::fs::read_dir(root.join("dev")) else { return 0 };
    let is_device = |name: &str| name.strip_prefix("nvidia").is_some_and(|number| number.parse::<u32>().is_ok());
    let devices = files.flatten().filter(|file| file.file_name().to_str().is_some_and(is_device));
    u32::try_from(devices.count()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::{BTreeMap, Gpus, counted_below};

    #[test]
    fn devices_are_counted_unless_the_configuration_or_the_environment_says_how_many() {
        let root = tempfile::tempdir().unwrap();
        let found = |configured: &[(&str, u32)], visible: Option<&str>| {
            let configured: BTreeMap<String, u32> =
                configured.iter().map(|(name, amount)| ((*name).to_owned(), *amount)).collect();
            counted_below(root.path(), &configured, &Gpus::new(visible, None)).to_string()
        };
        assert_eq!(found(&[], None), "");
        std::fs::create_dir(root.path().join("dev")).unwrap();
        for file in ["nvidia0", "nvidia1", "nvidiactl", "nvidia-uvm", "null"] {
            std::fs::write(root.path().join("dev").join(file), "").unwrap();
        }
        assert_eq!(found(&[], None), "gpu=2");
        assert_eq!(found(&[("gpu", 1), ("licence", 3)], None), "gpu=1, licence=3");
        assert_eq!(found(&[("gpu", 0)], None), "");
        assert_eq!(found(&[], Some("1")), "gpu=1");
        assert_eq!(found(&[], Some("")), "");
        assert_eq!(found(&[("gpu", 8)], Some("2,3,5")), "gpu=3");
    }
}
