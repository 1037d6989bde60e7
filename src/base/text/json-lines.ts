/** The part of a Readable that is needed. */
interface TextSource extends AsyncIterable<unknown> {
  setEncoding(encoding: 'utf8'): unknown
}

export async function* jsonLines<T>(stream: TextSource): AsyncIterable<T> {
  // A chunk may end within a character.
  stream.setEncoding('utf8')
  let rest = ''
  for await (const chunk of stream) {
    const lines = (rest + String(chunk)).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) if (line.trim() !== '') yield JSON.parse(line) as T
  }
  if (rest.trim() !== '') yield JSON.parse(rest) as T
}
