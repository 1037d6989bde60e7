export default function Chart() {
  return <p>Chart of version 1</p>
}
