//! Translates the numbers of a node's GPUs, which count from 0, into the devices that the node was given.

/// The GPUs of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gpus {
    /// Indexes or UUIDs. `None` if the node may use all devices.
    visible: Option<Vec<String>>,
    /// How CUDA numbers the devices.
    order: Option<String>,
    /// Whether the machine has any.
    has_any: bool,
}

impl Gpus {
    /// The variable that lists the devices of a CUDA program.
    pub const VISIBLE: &str = "CUDA_VISIBLE_DEVICES";
    /// The variable that decides which device an index means.
    pub const ORDER: &str = "CUDA_DEVICE_ORDER";
    const OF_JOB: &str = "QUORLA_RESOURCE_GPU";

    /// From the node's values of both variables. As for CUDA, the list ends at its first invalid entry, such as `-1`.
    #[must_use]
    pub fn new(visible: Option<&str>, order: Option<String>) -> Self {
        let is_device = |entry: &&str| {
            entry.parse::<u32>().is_ok() || ["GPU-", "MIG-"].iter().any(|prefix| entry.starts_with(prefix))
        };
        let list = |text: &str| {
            let mut devices: Vec<String> = Vec::new();
            for entry in text.split(',').map(str::trim).take_while(is_device) {
                if !devices.iter().any(|device| device == entry) {
                    devices.push(entry.to_owned());
                }
            }
            devices
        };
        Self { visible: visible.map(list), order, has_any: visible.is_some() }
    }

    /// Says whether the machine has GPUs that no variable lists.
    #[must_use]
    pub fn hidden_by_default(self, has_any: bool) -> Self {
        Self { has_any: self.has_any || has_any, ..self }
    }

    /// How many the node was given. `None` if it may use all.
    #[must_use]
    pub fn count(&self) -> Option<u32> {
        self.visible.as_ref().map(|devices| u32::try_from(devices.len()).unwrap_or(u32::MAX))
    }

    /// Replaces the numbers in an attempt's variables with devices. An attempt that has reserved none gets an empty list.
    pub(super) fn translate(&self, variables: &mut Vec<(String, String)>) {
        if variables.iter().any(|(name, _)| name == Self::VISIBLE) {
            variables.extend(self.order.clone().map(|order| (Self::ORDER.to_owned(), order)));
        } else if self.has_any {
            // R204
            variables.push((Self::VISIBLE.to_owned(), String::new()));
        }
        let Some(devices) = &self.visible else { return };
        for (_, value) in variables.iter_mut().filter(|(name, _)| name == Self::VISIBLE || name == Self::OF_JOB) {
            let device = |number: &str| devices.get(number.parse::<usize>().ok()?).map(String::as_str);
            *value = value.split(',').filter_map(device).collect::<Vec<_>>().join(",");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Gpus;

    #[test]
    fn a_job_gets_devices_of_its_node() {
        for (visible, chosen, expected) in [
            (None, "0,2", "0,2"),
            (Some("2,3"), "0", "2"),
            (Some("7, 3,3,5"), "1,2", "3,5"),
            (Some("GPU-8f6a,MIG-GPU-77c1/1/0"), "1", "MIG-GPU-77c1/1/0"),
        ] {
            let mut variables = vec![(Gpus::VISIBLE.to_owned(), chosen.to_owned())];
            Gpus::new(visible, Some("PCI_BUS_ID".to_owned())).translate(&mut variables);
            assert_eq!((variables[0].1.as_str(), variables[1].1.as_str()), (expected, "PCI_BUS_ID"));
        }
        let counts = ["", "-1", "NoDevFiles", "0,-1,2"].map(|visible| Gpus::new(Some(visible), None).count());
        assert_eq!(counts, [Some(0), Some(0), Some(0), Some(1)]);
    }
}
