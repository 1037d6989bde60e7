/** act runs the jobs of GitHub Actions in containers. */
import assert from 'node:assert/strict'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { missingPackages } from '../../../support/conda-packages.ts'
import { testOnBoth } from './tool-host.ts'

const FOLDER = join(homedir(), '.cache/shoal/act-0.2.87')
const FLAGS = '-P lab=busybox --pull=false --no-cache-server --container-daemon-socket - --rm'.split(' ')
const WORKFLOW = `
on: push
defaults: { run: { shell: sh } }
jobs:
  good:
    runs-on: lab
    container: busybox
    services:
      web: { image: web }
    steps:
      - uses: actions/checkout@v4
      - id: fetch
        run: echo "page=$(wget -qO- http://web)" >>$GITHUB_OUTPUT
      - uses: ./action
      - run: echo "got \${{ steps.fetch.outputs.page }} and $(cat copy)"
  bad:
    runs-on: lab
    steps:
      - run: exit 7
`

testOnBoth('act runs a job with a service and a Docker action, and reports a failed step', 'shoalact', async host => {
  assert.equal(await missingPackages(FOLDER, 'act', ['act=0.2.87']), false)
  host.write({
    '.github/workflows/test.yml': WORKFLOW,
    note: 'checked out',
    'action/action.yml': 'name: copy\ndescription: copies the note\nruns: { using: docker, image: Dockerfile }\n',
    'action/Dockerfile': 'FROM busybox\nENTRYPOINT ["cp", "note", "copy"]\n',
    'web/Dockerfile': `FROM busybox\nRUN echo served >/www/index.html\nCMD httpd -f -h /www
HEALTHCHECK --interval=1s --retries=60 CMD wget -qO- http://127.0.0.1\n`,
  })
  await host.ok('docker', 'build', '-t', 'web', 'web')
  const act = ['ACT_DISABLE_VERSION_CHECK=1', join(FOLDER, 'bin/act'), ...FLAGS]
  assert.match(await host.ok(...act, '-j', 'good'), /\| got served and checked out/)
  const failed = await host.run(...act, '-j', 'bad')
  assert.equal(failed.status, 1)
  assert.match(failed.stdout, /exitcode '7'/)
  assert.equal(await host.ok('docker', 'ps', '-aq'), '')
})
