import { familiarRepository } from '../engine/image-reference.ts'
import { previewMarkOf } from './labels/preview.ts'

/** STACK_SERVICE, reduced to the characters that are valid in an image name. */
export function stackImageName(stack: string, service: string): string {
  const [name, prefix] = [sanitizeName(`${stack}_${service}`), stackImagePrefix(stack)]
  return name.startsWith(prefix) ? name : `${prefix}${sanitizeName(service) || 'x'}`
}

/** The prefix of a stack's image names, such as "shop_". */
export function stackImagePrefix(stack: string): string {
  return `${sanitizeName(stack) || 'x'}_`
}

/** Whether a repository is named STACK_…. Previews replace all punctuation in the stack's name with "-". */
export function isNamedForStack(repository: string, stack: string): boolean {
  const name = familiarRepository(repository)
  const prefix = stackImagePrefix(stack)
  const previewPrefix = previewMarkOf(name) === undefined ? prefix : prefix.replace(/[^a-z0-9]+(?=[a-z0-9])/g, '-')
  return !name.includes('/') && (name.startsWith(prefix) || name.startsWith(previewPrefix))
}

function sanitizeName(text: string): string {
  return text
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, punctuation => (/^(\.|__?|-+)$/.test(punctuation) ? punctuation : '-'))
    .replace(/^[^a-z0-9]+|[^a-z0-9]+$/g, '')
}
