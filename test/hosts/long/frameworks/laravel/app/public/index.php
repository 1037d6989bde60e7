<?php
require __DIR__ . '/../vendor/autoload.php';
$application = require __DIR__ . '/../bootstrap/app.php';
$application->handleRequest(Illuminate\Http\Request::capture());
