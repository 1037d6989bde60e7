name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    env:
      # A first or forced push has no previous commit in the history.
      CI_BASE: >-
        ${{ github.event.pull_request.base.sha ||
        (!github.event.created && !github.event.forced && github.event.before) || '' }}
    outputs:
      base: ${{ env.CI_BASE }}
      folders: ${{ steps.shards.outputs.folders }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - id: shards
        run: |
          folders=$(node test/support/runner/shards-main.ts --overflow)
          echo "folders=$folders" >>"$GITHUB_OUTPUT"

  landing:
    needs: plan
    uses: ./.github/workflows/in-debian.yml
    with:
      command: .ci/run
      base: ${{ needs.plan.outputs.base }}
      minutes: 90

  # The private parts of Node.js that Shoal uses, on each version that `engines` in package.json names.
  node-internals:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
      - run: npm ci # also builds
      - run: >-
          node --test
          dist/test/contracts/private-apis.test.js
          dist/src/http/api-server.test.js
          dist/src/platform/processes/accept-waiting.test.js
          dist/src/platform/rpc/grpc-server.test.js

  # The tests that cover the change and do not fit into .ci/run.
  overflow:
    if: needs.plan.outputs.folders != '[]'
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        folder: ${{ fromJSON(needs.plan.outputs.folders) }}
    uses: ./.github/workflows/in-debian.yml
    with:
      command: npm run suite -- overflow ${{ matrix.folder }}
      base: ${{ needs.plan.outputs.base }}
