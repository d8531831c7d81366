# Publishes the manual's site after each push to main, and the packages of each release tag.
# The site needs one setting of the repository: Pages, with the source "GitHub Actions".
name: publish

on:
  push:
    branches: [main]
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  manual:
    if: github.ref_type == 'branch'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    concurrency: pages
    permissions:
      contents: read
      pages: write
      id-token: write # Pages verifies the origin of a deployment
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - uses: ./.github/actions/languages
      - run: make manual
      - uses: actions/upload-pages-artifact@v5
        with:
          path: bin/manual
      - id: deploy
        uses: actions/deploy-pages@v5

  packages:
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write # to create the release
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the packages are built in a clone, and take their version from the tag
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - run: go test -C internal/packaging ./...
      - run: make package
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: |
          gh release create "$GITHUB_REF_NAME" bin/packages/* --verify-tag --prerelease="$PRERELEASE" \
            --title "Holdfast ${GITHUB_REF_NAME#v}" \
            --notes 'Before you upgrade, read docs/reference/releases.md in the archive or in /usr/share/doc/holdfast.'
