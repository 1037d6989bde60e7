import assert from 'node:assert/strict'
import { realpathSync } from 'node:fs'
import { relative } from 'node:path'
import { test } from 'node:test'
import { ProjectFolder } from '../../../../test/support/project-folder.ts'
import { make } from '../../../api/codec/codec.ts'
import { chdirAndFindComposeSource } from './deploy-checkout.ts'

const FILES = {
  'built/Dockerfile': '',
  'app/compose.yaml': '',
  'app/app/compose.yaml': '',
  'app/deploy/live.yaml': '',
}

function filesOf(folder: string, files: readonly string[] = []): string {
  using project = new ProjectFolder(FILES)
  const [tree, before] = [realpathSync(project.path), process.cwd()]
  const source = make('FollowSource', { folder, files })
  try {
    const found = chdirAndFindComposeSource({ tree, source, commit: make('StackCommit', {}), files: [] })
    return found.files.map(file => relative(tree, file)).join()
  } finally {
    process.chdir(before)
  }
}

test('a followed folder is deployed from its own Dockerfile, Compose file or named files', () => {
  assert.equal(filesOf('built'), 'built/Dockerfile')
  assert.equal(filesOf('app'), 'app/compose.yaml')
  assert.equal(filesOf('app', ['deploy/live.yaml']), 'app/deploy/live.yaml')
  assert.equal(filesOf('', ['app/compose.yaml']), 'app/compose.yaml')
})
