# The targets that make and publish a release. The Makefile at the root includes them, and `make help-release` lists them.

package-macos: ## on Linux: the wheel, npm package and tarball of PROGRAM, which `make remote` has built on a Mac with MACHINE=aarch64 or x86_64
	@scripts/package.sh macos '$(PROGRAM)' '$(MACHINE)'

image: ## after `make package`: the container image and its variant for `quorla dev`, in buildah's storage and as files in target/package/; BASE=IMAGE
	@scripts/image.sh build $(BASE)

chart: ## the Helm chart and the Compose file in target/package/, both for the image IMAGE=REGISTRY/NAME
	@scripts/ops.sh chart '$(or $(IMAGE),$(error name the image: make chart IMAGE=REGISTRY/NAME))'

checksums: ## SHA256SUMS of the files of a release in target/package/
	@scripts/checksums.sh

draft-release: ## a draft of the release on GitHub, with the files in SHA256SUMS (needs gh)
	@scripts/draft-release.sh

publish-image: ## checks the images of both platforms in target/package/ against SHA256SUMS, and pushes them as IMAGE
	@scripts/image.sh publish '$(or $(IMAGE),$(error name the image: make publish-image IMAGE=REGISTRY/NAME))'

try-packages: ## installs each package in an empty directory, and runs a cluster, a job, a worker and the projects of init
	@scripts/try-packages.sh

try-macos: ## on macOS: installs and runs each package in target/package/
	@scripts/remote.sh try

release-check: ## before a release: version, changelog, packages, and both promises
	@scripts/release-check.sh
