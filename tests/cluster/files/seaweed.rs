//! Files and backups in a real S3 server: SeaweedFS, over plain HTTP, with a bucket that has Object Lock.

use std::net::{TcpListener, TcpStream};
use std::process::Stdio;

use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::left_out::{Needs, leave_out};
use quorla_tests::trial::{Trial, settings, with};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use super::{User, until_missing};

const KEYS: [(&str, &str); 2] = [("AWS_ACCESS_KEY_ID", "quorla"), ("AWS_SECRET_ACCESS_KEY", "only-for-this-test")];
/// A shell function that sends a signed request for a path.
const S3: &str = r#"s3() { path=$1; shift; curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
    -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" "$@" "$AWS_ENDPOINT/$path"; }"#;
const RETENTION: &str = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>\
    <Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>";
const SERVERS: [&str; 4] = ["master", "volume", "filer", "s3"];
const STARTS_MAX: u32 = 3;

/// Killed when it is dropped.
struct Seaweed {
    process: Child,
    _directory: TempDir,
    /// The port for HTTP and the one for gRPC, of each of [`SERVERS`].
    ports: [[u16; 2]; 4],
}

impl Seaweed {
    /// It can't choose free ports itself, and ends if another process has taken one meanwhile. Then it gets other ones.
    async fn start() -> std::io::Result<Self> {
        for _ in 0..STARTS_MAX {
            let mut server = Self::spawn()?;
            let listens = eventually("SeaweedFS listens or has ended", async || {
                if server.process.try_wait().unwrap().is_some() {
                    return Some(false);
                }
                TcpStream::connect(("127.0.0.1", server.ports[3][0])).is_ok().then_some(true)
            })
            .await;
            if listens {
                return Ok(server);
            }
        }
        panic!("SeaweedFS does not start");
    }

    fn spawn() -> std::io::Result<Self> {
        let directory = tempfile::tempdir().unwrap();
        let listeners = SERVERS.map(|_| [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap()));
        let ports = listeners.map(|pair| pair.map(|listener| listener.local_addr().unwrap().port()));
        let mut command = Command::new("weed");
        command.args(["server", "-dir=.", "-ip=127.0.0.1", "-s3", "-s3.port.iceberg=0", "-master.peers=none"]);
        command.args(["-volume.max=100", "-master.volumeSizeLimitMB=64", "-volume.minFreeSpace=0"]);
        command.arg("-master.telemetry=false");
        command.args(["-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"]);
        for (server, [http, grpc]) in SERVERS.iter().zip(ports) {
            command.args([format!("-{server}.port={http}"), format!("-{server}.port.grpc={grpc}")]);
        }
        command.envs(KEYS).env("NO_PROXY", "127.0.0.1").current_dir(directory.path()).stdout(Stdio::null());
        Ok(Self { process: command.kill_on_drop(true).spawn()?, _directory: directory, ports })
    }
}

impl Drop for Seaweed {
    /// No flag moves these sockets.
    fn drop(&mut self) {
        for (server, [_, grpc]) in SERVERS.iter().zip(self.ports) {
            let _ = std::fs::remove_file(format!("/tmp/seaweedfs-{server}-grpc-{grpc}.sock"));
        }
    }
}

#[tokio::test]
async fn a_real_bucket_keeps_files_and_backups_and_its_missing_objects_are_noticed() {
    let Ok(server) = Seaweed::start().await else {
        return leave_out(Needs::Seaweedfs, "as a real S3 server");
    };
    let endpoint = format!("http://127.0.0.1:{}", server.ports[3][0]);
    let variables = [KEYS[0], KEYS[1], ("AWS_ENDPOINT", endpoint.as_str()), ("NO_PROXY", "127.0.0.1")];
    let own = [("QUORLA__FILES__TARGET", "s3://safe/sets"), ("QUORLA__FILES__CHECK_EVERY", "2s")];
    let settings = variables.iter().chain(&own).fold(settings(1), |all, (name, value)| with(all, name, value));
    let mut trial = Trial::start(settings).await;
    let mut user = User::new(&trial, tempfile::tempdir().unwrap());
    user.variables = variables.map(|(name, value)| (name, value.to_owned())).into();
    let s3 = async |script: &str| user.prints(&format!("{S3}\n{script}")).await;
    eventually_holds("the bucket is created", async || {
        // A request that fails while the server starts may still have created it.
        s3("s3 safe -X PUT -H 'x-amz-bucket-object-lock-enabled: true' || true").await;
        s3(&format!("s3 'safe?object-lock=' -X PUT --data '{RETENTION}' && echo locked || true")).await == "locked"
    })
    .await;

    user.exits(0, "head -c 100000 /dev/urandom > model; quorla file put model --name weights").await;
    let part = s3("s3 'safe?list-type=2' | grep -o 'sets/[^<]*/parts/[^<]*'").await;
    let backup =
        "export AWS_PROFILE=work; quorla backup create s3://safe/backups; quorla backup drill s3://safe/backups";
    user.exits(0, backup).await;

    trial.node(0).kill().await.unwrap();
    s3(&format!("s3 safe/{part} -X DELETE")).await;
    std::fs::remove_dir_all(trial.cluster.nodes()[0].data_dir.join("files")).unwrap();
    trial.cluster.restart(0).await.unwrap();
    until_missing(&trial, 1).await;
    user.exits(0, "quorla doctor || true").await.has(&["s3://safe/sets lacks 1"]);
    let local = "quorla backup create ../backup --keep 1";
    user.exits(1, local).await.has(&["lacks the file set", "add --partial"]);
    // A new entry gives the next backup another name.
    user.exits(0, "quorla job run -- true").await;
    user.exits(1, local).await;
    let count = "quorla backup list ../backup -o id | wc -l";
    assert_eq!(user.prints(count).await, "2");
    user.exits(0, &format!("{local} --partial")).await;
    assert_eq!(user.prints(count).await, "1");
    s3(&format!("quorla file put model; s3 safe/{part} | cmp model")).await;
    until_missing(&trial, 0).await;

    s3(&format!("s3 safe/{part} -X DELETE")).await;
    eventually_holds("the periodic check repairs it from the cache", async || {
        s3(&format!("s3 safe/{part} | cmp -s model && echo there || true")).await == "there"
    })
    .await;

    trial.node(0).kill().await.unwrap();
    let node = &trial.cluster.nodes()[0];
    std::fs::remove_dir_all(&node.data_dir).unwrap();
    s3(&format!(
        "s3 safe/{part} -X DELETE; quorla backup restore s3://safe/backups --config {}",
        node.config.display()
    ))
    .await;
    trial.cluster.restart(0).await.unwrap();
    s3(&format!("quorla cluster voters --wait; s3 safe/{part} | cmp model")).await;
    trial.stop().await;
}
