import assert from 'node:assert/strict'
import test from 'node:test'
import { chooseEnvFiles, readComposeSettings, unsupportedWarnings } from './compose-settings.ts'

test('--env-file wins over COMPOSE_ENV_FILES, and that over .env', () => {
  const shell = { COMPOSE_ENV_FILES: 'a.env, b.env' }
  assert.deepEqual(chooseEnvFiles(shell, ['own.env']), ['own.env'])
  assert.deepEqual(chooseEnvFiles(shell, []), ['a.env', 'b.env'])
  assert.deepEqual(chooseEnvFiles({ COMPOSE_DISABLE_ENV_FILE: 'True' }, []), [])
  assert.equal(chooseEnvFiles({ COMPOSE_DISABLE_ENV_FILE: '0', COMPOSE_ENV_FILES: '' }, []), undefined)
})

test('each variable without an effect is named, unless the files use it', () => {
  const variables = { COMPOSE_BAKE: '1', COMPOSE_ENV_FILES: 'a', COMPOSE_TAG: '2', COMPOSE_REMOVE_ORPHANS: '1' }
  assert.deepEqual(unsupportedWarnings(readComposeSettings({}, variables), new Set(['COMPOSE_TAG'])), [
    'COMPOSE_BAKE is not supported, and has no effect',
    'COMPOSE_ENV_FILES is not supported in an environment file, and has no effect',
  ])
})
