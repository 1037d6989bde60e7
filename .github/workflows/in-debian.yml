# One job of the other workflows: a command as root on Debian 12, with the whole git history.
name: In Debian
on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      base:
        description: The last commit that has landed
        type: string
      minutes:
        description: The time limit. GitHub's own is 360
        type: number
        default: 350
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Free disk space
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/in-debian "$COMMAND"
        env:
          COMMAND: ${{ inputs.command }}
          CI_BASE: ${{ inputs.base }}
