# All that `npm run suite -- all` runs, in parallel jobs, and new seeds of the simulated world.
name: Nightly
on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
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
          folders=$(node test/support/runner/shards-main.ts)
          echo "folders=$folders" >>"$GITHUB_OUTPUT"

  test:
    uses: ./.github/workflows/in-debian.yml
    with:
      command: CI=true npm run suite -- full

  long:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        folder: ${{ fromJSON(needs.plan.outputs.folders) }}
    uses: ./.github/workflows/in-debian.yml
    with:
      command: npm run suite -- long ${{ matrix.folder }}

  switched-off:
    uses: ./.github/workflows/in-debian.yml
    with:
      command: npm run suite -- switched-off

  world:
    uses: ./.github/workflows/in-debian.yml
    with:
      command: npm run setup && npm run sim:world -- --minutes 300 --workers 4 --events
