#!/bin/sh
# Stands in for `composer install` without a registry: writes an autoloader for Debian's Laravel and the folder app.
set -e
mkdir -p vendor
cat >vendor/autoload.php <<'PHP'
<?php
require '/usr/share/php/Illuminate/autoload.php';
spl_autoload_register(function ($class) {
    $file = __DIR__ . '/../app/' . strtr(substr($class, 4), '\\', '/') . '.php';
    if (str_starts_with($class, 'App\\') && is_file($file)) require $file;
});
PHP
php artisan package:discover
