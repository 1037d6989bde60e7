import type { Switch } from './switches.ts'

/**
 * The source of a module for `node --import` that replaces the switch's function when its module is loaded. The code
 * that runs knows nothing of it.
 * @throws when the built module has no such function
 */
export function loaderOf({ module, member, by }: Switch, built: string): string {
  const declaration = new RegExp(`^(export )?((?:async )?function\\*? )${member}\\(`, 'm')
  const found = declaration.exec(built)
  if (found === null) throw new Error(`${module} has no function ${member}`)
  const wrapper = `${found[1] ?? ''}function ${member}(...args) { return (${by})(${member}$real, ...args) }`
  const source = `${built.replace(declaration, `$2${member}$$real(`)}\n${wrapper}\n`
  const hooks = `export async function load(url, context, next) {
    return url.endsWith(${JSON.stringify(`/dist/${module}.js`)})
      ? { format: 'module', shortCircuit: true, source: ${JSON.stringify(source)} }
      : next(url, context)
  }`
  const url = `data:text/javascript,${encodeURIComponent(hooks)}`
  return `import { register } from 'node:module'\nregister(${JSON.stringify(url)})\n`
}
