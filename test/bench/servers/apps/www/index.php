<?php
file_put_contents("/requests.log", strtok($_SERVER["REQUEST_URI"], "?") . "\n", FILE_APPEND);
usleep(1000 * (int) ($_GET["work"] ?? 0));
readfile("page");
