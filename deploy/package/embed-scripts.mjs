/**
 * node deploy/package/embed-scripts.mjs: makes a module in dist/ of each shell and Lua file in src/ and agent/, so that
 * the bundles hold their text. src/base/scripts.d.ts declares these modules.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'

const root = resolve(import.meta.dirname, '../..')
for (const folder of ['src', 'agent'])
  for (const name of readdirSync(join(root, folder), { recursive: true }).filter(file => /\.(sh|lua)$/.test(file))) {
    const source = readFileSync(join(root, folder, name), 'utf8')
    // Shell scripts become arguments, which `ps` shows. Comments go, but line numbers in errors stay right.
    const text = name.endsWith('.sh') ? source.replaceAll(/^ *#.*/gm, '') : source
    const [target, module] = [join(root, 'dist', folder, `${name}.js`), `export const TEXT = ${JSON.stringify(text)}\n`]
    if (existsSync(target) && readFileSync(target, 'utf8') === module) continue
    mkdirSync(dirname(target), { recursive: true })
    writeFileSync(target, module)
  }
