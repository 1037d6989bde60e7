import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { testOnBoth } from './tool-host.ts'

const CLI = resolve('node_modules/@devcontainers/cli/devcontainer.js')
const COMMON = { postCreateCommand: 'cat /note >>created', remoteEnv: { BIRD: 'tern' } }
const CONFIGURATIONS = {
  dockerfile: { ...COMMON, build: { dockerfile: 'Dockerfile' } },
  compose: { ...COMMON, dockerComposeFile: 'compose.yml', service: 'app', workspaceFolder: '/work' },
}

testOnBoth('the dev container CLI builds a container, finds it again, and runs commands', 'shoaldevc', async host => {
  for (const [name, configuration] of Object.entries(CONFIGURATIONS)) {
    host.write({
      [`${name}/.devcontainer.json`]: JSON.stringify(configuration),
      [`${name}/Dockerfile`]: `FROM busybox\nRUN echo ${name} >/note\n`,
      [`${name}/compose.yml`]: 'services: { app: { build: ., command: sleep 900, init: true, volumes: [".:/work"] } }',
    })
    const cli = async (command: string, ...args: readonly string[]): Promise<string> =>
      host.ok(process.execPath, CLI, command, '--workspace-folder', name, ...args)
    const up = async (): Promise<string> => (JSON.parse(await cli('up')) as { containerId: string }).containerId
    const id = await up()
    await host.ok('docker', 'stop', '-t', '0', id)
    assert.equal(await up(), id)
    assert.equal(readFileSync(join(host.folder, name, 'created'), 'utf8'), `${name}\n`)
    assert.equal(await cli('exec', 'sh', '-c', 'echo $BIRD $(cat created)'), `tern ${name}`)
  }
})
