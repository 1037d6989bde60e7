<p>Chart of version 1</p>
