/** dockerd 28 in a privileged container, as CI jobs start it. Its programs are the host's, mounted read-only. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { CURL } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { testOnBoth, WAIT_MS } from './tool-host.ts'

const PROGRAMS = ['/usr', '/lib', '/lib64', '/etc/alternatives', dirname(dirname(CURRENT_DOCKER.dockerd))]
/** With cgroup v2, only a cgroup without processes can hand its controllers down. */
const START = `cd /sys/fs/cgroup
if [ -e cgroup.controllers ]; then
  mkdir daemon; echo $$ >daemon/cgroup.procs
  for name in $(cat cgroup.controllers); do echo +$name >cgroup.subtree_control; done
fi
exec dockerd -H unix:///project/inner.sock`

testOnBoth('a dockerd in a container builds an image, and runs it with a limit and a port', 'shoaldind', async host => {
  const mounts = [...PROGRAMS.filter(existsSync).map(path => `${path}:${path}:ro`), `${host.folder}:/project`]
  const volumes = [...mounts, '/var/lib/docker'].flatMap(mount => ['-v', mount])
  const flags = ['--privileged', '-p', '8080:8081', '-e', `PATH=${CURRENT_DOCKER.path}`, ...volumes]
  await host.ok('docker', 'run', '-d', '--name', 'dind', ...flags, 'busybox', '/bin/sh', '-ec', START)
  const inner = async (...args: readonly string[]): Promise<string> =>
    host.ok(`DOCKER_HOST=unix://${host.folder}/inner.sock`, 'docker', ...args)
  await eventually('the inner dockerd answers', WAIT_MS, async () => inner('ps'), 500).catch(async () =>
    assert.fail((await host.run('docker', 'logs', '-n', '10', 'dind')).stderr),
  )

  await inner('import', '../busybox.tar', 'busybox')
  host.write({ 'site/Dockerfile': 'FROM busybox\nRUN echo nested >/www/index.html\nCMD httpd -f -h /www\n' })
  await inner('build', '-t', 'site', 'site')
  await inner('run', '-d', '--name', 'site', '-m', '64m', '-p', '8081:80', 'site')
  const page = await eventually('the page is served', WAIT_MS, async () => host.ok(...CURL, 'http://10.99.0.1:8080'))
  assert.equal(page, 'nested')
  const limit = 'cd /sys/fs/cgroup; cat memory.max || cat memory/memory.limit_in_bytes'
  assert.equal(await inner('exec', 'site', 'sh', '-c', limit), String(64 * 2 ** 20))

  await host.ok('docker', 'rm', '-fv', 'dind')
  assert.equal(await host.ok('sh', '-ec', 'docker ps -aq; docker volume ls -q'), '')
})
