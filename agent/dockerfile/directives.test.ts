import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseGitAddress } from './git-address.ts'
import { sourceDateMs } from './source-date.ts'
import { checkSyntax } from './directives.ts'

test("Docker's frontend is built in, from whatever registry and in whatever version", () => {
  for (const name of [
    '',
    'docker/dockerfile:1',
    'docker/dockerfile-upstream:master',
    'reg.example.com/docker/dockerfile',
  ])
    checkSyntax(name)
  for (const name of ['example/mockerfile:1', 'docker/other', 'docker/dockerfile-other --x'])
    assert.throws(() => checkSyntax(name), { code: 'not-supported' }, name)
})

test('addresses of repositories have their branch, directory and commit in either form', () => {
  const read = (text: string): readonly unknown[] | undefined => {
    const address = parseGitAddress(text)
    return address && [address.remote, address.ref, address.directory, address.checksum]
  }
  assert.deepEqual(read('https://example.com/a.git#v1:/docs/../man'), ['https://example.com/a.git', 'v1', 'man', ''])
  assert.deepEqual(read('https://example.com/a.git?tag=v1&subdir=docs&commit=abc'), [
    'https://example.com/a.git',
    'refs/tags/v1',
    'docs',
    'abc',
  ])
  assert.deepEqual(read('git@example.com:me/a#main'), ['git@example.com:me/a', 'main', '', ''])
  assert.deepEqual(read('ssh://git@example.com/a'), ['ssh://git@example.com/a', '', '', ''])
  for (const path of ['https://example.com/a.tgz', 'a.git', './git@x:y', 'dir/file'])
    assert.equal(read(path), undefined)
  for (const wrong of ['#--upload-pack=x', '?ref=a#b', '?what=1', '?keep-git-dir=2'])
    assert.throws(() => parseGitAddress(`https://example.com/a.git${wrong}`), { code: 'bad-dockerfile' }, wrong)
})

test('SOURCE_DATE_EPOCH takes seconds only', () => {
  assert.equal(sourceDateMs('1700000000'), 1.7e12)
  assert.equal(sourceDateMs(''), undefined)
  for (const wrong of ['context', '-1', '1.5']) assert.throws(() => sourceDateMs(wrong), { code: 'bad-parameter' })
})

test('a git address may have a stray percent sign, and its errors hide its password', () => {
  assert.equal(parseGitAddress('https://example.com/a.git#100%')?.ref, '100%')
  assert.throws(() => parseGitAddress('https://ann:secret@example.com/a.git?typo=1'), {
    message: /^git repository https:..xxxxx@example/,
  })
})
