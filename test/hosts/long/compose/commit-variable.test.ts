import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab, run } from '../../../support/lab.ts'

test('SHOAL_COMMIT is the checked-out commit, and restarts only the services that use it', async () => {
  await using lab = await Lab.up('shoalcommit', 1)
  await lab.form(1, 1)
  const project = new LabProject(lab, 'app')
  const git = async (...args: readonly string[]): Promise<string> => {
    const identity = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com']
    const { status, stdout, stderr } = await run('git', ['-C', project.folder, ...identity, ...args])
    assert.equal(status, 0, stderr)
    return stdout.trim()
  }
  const deployed = async (): Promise<string> => {
    await project.run('up')
    return project.run("exec app_web.1 sh -c 'echo $RELEASE'")
  }
  const quick = { ...SLEEPER, deploy: { update_config: { monitor: '100ms' } } }
  project.save({ services: { db: quick, web: { ...quick, environment: { RELEASE: '${SHOAL_COMMIT:-none}' } } } })
  assert.equal(await deployed(), 'none')
  const database = await project.run('service ps -q app_db')

  await git('init', '-q')
  for (const subject of ['First', 'Second']) {
    await git('commit', '--allow-empty', '-m', subject)
    assert.equal(await deployed(), await git('rev-parse', 'HEAD'))
  }
  assert.match(await project.run('up'), /is up to date/)
  assert.match(await project.run('compose config'), new RegExp(await git('rev-parse', 'HEAD')))
  project.save('SHOAL_COMMIT=own\n', '.env')
  assert.equal(await deployed(), 'own')
  assert.equal(await project.run('service ps -q app_db'), database)
})
