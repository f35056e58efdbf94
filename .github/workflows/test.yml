# What must pass before a change lands. Each step is a command that you can run in a clone.
name: Test
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
permissions:
  contents: read
concurrency:
  group: test-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade tests take an earlier program from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: .ci/run
        env:
          # The script adds the other needs that it finds met. These must not go missing when a runner changes.
          QUORLA_TESTS_EXPECT: chromium,curl,history,images,namespaces,nginx,node,prometheus,python,sandbox,systemd,tmux

  long:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: CARGO_PROFILE_DEV_DEBUG=0 make test-long

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: make test-ops
      # It makes network namespaces.
      - run: sudo env "PATH=$PATH" "HOME=$HOME" CARGO_PROFILE_DEV_DEBUG=0 make prove-containers
      # The cache is saved as the runner's user.
      - if: always()
        run: sudo chown -R "$(id -u)" ~/.cache ~/.cargo .tools

  # These runners have KVM.
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    env:
      CARGO_PROFILE_DEV_DEBUG: "0"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: sudo apt-get update && sudo apt-get install --yes buildah debian-archive-keyring debootstrap qemu-system-x86 qemu-utils
      - run: make prove-linux

  # These runners can't run a node, so nothing here has a cluster.
  macos:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: rustup toolchain install
      - run: make test-remote
