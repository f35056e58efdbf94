//! One switch, and what is plugged into it: each with a network of its own, a real address, and a name that all resolve.
//!
//! All of it is namespaces of the test that made it, so nothing has to be removed, however the test ends. Tests on it run on
//! one thread (`#[tokio::test]`): another one that began before is still on the machine's own network.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::left_out::{Needs, leave_out};
use crate::namespaces::{empty_network, leave_the_machine};
use crate::program_file::write_program;

/// No machine has this link address: what is sent there is lost.
const NOWHERE: &str = "02:00:00:00:00:01";
const SWITCH: &str = "lan";
const SWITCH_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 254);

/// A switch and the machines on it, made of network namespaces.
pub struct Network {
    directory: PathBuf,
    names: BTreeMap<String, Ipv4Addr>,
    /// The last part of the address that was given last.
    given: u8,
}

/// Where one machine is plugged in.
pub struct Port {
    name: String,
    address: Ipv4Addr,
    network: File,
}

impl Network {
    /// Moves the calling thread to a switch with nothing else on it. `None` where this machine can't, which is said then.
    ///
    /// # Panics
    /// When the machine can, and fails all the same.
    #[must_use]
    pub fn new(directory: &Path) -> Option<Self> {
        let has_programs = ["ip", "nsenter"].iter().all(|program| Command::new(program).arg("-V").output().is_ok());
        if !rustix::process::geteuid().is_root() || !has_programs || leave_the_machine().is_err() {
            leave_out(Needs::Network, "nodes on machines of their own, with real addresses");
            return None;
        }
        let network = Self { directory: directory.to_owned(), names: BTreeMap::new(), given: 0 };
        network.write_names();
        run(&["mount", "--make-rprivate", "/"]);
        run(&["mount", "--bind", &network.names_file(), "/etc/hosts"]);
        run(&["ip", "link", "set", "lo", "up"]);
        run(&["ip", "link", "add", SWITCH, "type", "bridge"]);
        run(&["ip", "address", "add", &format!("{SWITCH_ADDRESS}/24"), "dev", SWITCH]);
        run(&["ip", "link", "set", SWITCH, "up"]);
        Some(network)
    }

    /// Plugs a machine in, under the next address.
    ///
    /// # Panics
    /// When the kernel refuses.
    pub fn plug(&mut self, name: &str) -> Port {
        let network = empty_network().expect("a network of its own");
        let port = Port { name: name.to_owned(), address: self.next_address(), network };
        let peer = ["peer", "name", "eth0", "netns", &port.network_path()];
        run(&[&["ip", "link", "add", name, "type", "veth"], peer.as_slice()].concat());
        run(&["ip", "link", "set", name, "master", SWITCH, "up"]);
        port.run(&["ip", "link", "set", "lo", "up"]);
        port.run(&["ip", "address", "add", &format!("{}/24", port.address), "dev", "eth0"]);
        port.run(&["ip", "link", "set", "eth0", "up"]);
        self.name(&port);
        port
    }

    /// Gives a machine another address, which its name leads to from now on.
    ///
    /// # Panics
    /// When the kernel refuses.
    pub fn renumber(&mut self, port: &mut Port) {
        port.address = self.next_address();
        port.run(&["ip", "address", "flush", "dev", "eth0"]);
        port.run(&["ip", "address", "add", &format!("{}/24", port.address), "dev", "eth0"]);
        self.name(port);
    }

    fn next_address(&mut self) -> Ipv4Addr {
        self.given += 1;
        let [first, second, third, _] = SWITCH_ADDRESS.octets();
        assert!(self.given < SWITCH_ADDRESS.octets()[3], "a network has as many addresses as that");
        Ipv4Addr::new(first, second, third, self.given)
    }

    fn name(&mut self, port: &Port) {
        self.names.insert(port.name.clone(), port.address);
        self.write_names();
    }

    /// In place: whoever runs already sees the file that it was when it began.
    fn write_names(&self) {
        let mut text = "127.0.0.1 localhost\n".to_owned();
        self.names.iter().for_each(|(name, address)| writeln!(text, "{address} {name}").expect("a string takes text"));
        fs::write(self.names_file(), text).expect("names are written");
    }

    fn names_file(&self) -> String {
        self.directory.join("hosts").display().to_string()
    }
}

impl Port {
    /// Its address.
    #[must_use]
    pub fn address(&self) -> Ipv4Addr {
        self.address
    }

    /// A program that runs `program` on this machine, with the same arguments and the same process id.
    ///
    /// # Panics
    /// When the script can't be written.
    #[must_use]
    pub fn program(&self, program: &Path, directory: &Path) -> PathBuf {
        let text = format!("#!/bin/sh\nexec nsenter --net={} '{}' \"$@\"\n", self.network_path(), program.display());
        write_program(directory.join(format!("run-on-{}", self.name)), text)
    }

    /// What this machine sends to that one is lost from now on. The other direction stays.
    ///
    /// # Panics
    /// When the kernel refuses.
    pub fn lose(&self, to: &Self) {
        let address = to.address.to_string();
        self.run(&["ip", "neighbour", "replace", &address, "lladdr", NOWHERE, "dev", "eth0", "nud", "permanent"]);
    }

    /// What it sends there arrives again.
    ///
    /// # Panics
    /// When the kernel refuses.
    pub fn find(&self, to: &Self) {
        self.run(&["ip", "neighbour", "delete", &to.address.to_string(), "dev", "eth0"]);
    }

    fn run(&self, words: &[&str]) {
        run(&[&["nsenter", &format!("--net={}", self.network_path())], words].concat());
    }

    fn network_path(&self) -> String {
        format!("/proc/{}/fd/{}", std::process::id(), self.network.as_raw_fd())
    }
}

fn run(words: &[&str]) {
    let output = Command::new(words[0]).args(&words[1..]).output();
    let output = output.unwrap_or_else(|error| panic!("run {words:?}: {error}"));
    assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
}
