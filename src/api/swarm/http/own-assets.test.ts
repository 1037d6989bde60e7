import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ASSETS_LABEL, readAssetSettings } from './own-assets.ts'
import { readHttpRoutes } from './read-http-routes.ts'

const DAY_MS = 86_400_000

test('the label turns kept assets off, or names their time and folders', () => {
  const read = (value: string) => readAssetSettings({ [ASSETS_LABEL]: value })
  assert.deepEqual(readAssetSettings({}), { isOn: true, keepMs: DAY_MS, folders: [] })
  assert.equal(read(' Off ').isOn, false)
  assert.deepEqual(read('/app/my files, /app/cdn = /files/ ,7d'), {
    isOn: true,
    keepMs: 7 * DAY_MS,
    folders: [{ path: '/app/my files' }, { path: '/app/cdn', url: '/files' }],
  })
})

test('a wrong value or place is refused with the right form', () => {
  const route = { 'shoal.http.host': 'shop.test', 'shoal.http.port': '80' }
  for (const value of ['dist/assets', '5s', '31d', '1d,2d', '', '/a=b'])
    assert.throws(() => readHttpRoutes({ ...route, [ASSETS_LABEL]: value }), /is not off, a time from 1m to 30d/, value)
  assert.throws(() => readHttpRoutes({ ...route, 'shoal.http.routes.a.assets': 'off' }), /for the whole service/)
})
